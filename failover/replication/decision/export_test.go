package decision

// DryRun lets tests check that the command of an action would not be refused.
var DryRun = dryRun
