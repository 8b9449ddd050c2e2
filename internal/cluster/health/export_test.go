package health

// Check lets tests use a fake Engine.
var Check = check
