package recover

type (
	AddressLister = addressLister
	BindReader    = bindReader
	StopChecker   = stopChecker
)

type DataFinder = dataFinder
