package agekey

var (
	ErrPrivateKey         = errPrivateKey
	ErrMalformedRecipient = errMalformedRecipient
)
