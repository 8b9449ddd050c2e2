package config

// CredentialIn lets a test set the directory of the agent's credentials.
var CredentialIn = credentialIn
