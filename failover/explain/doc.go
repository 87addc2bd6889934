// Package explain describes what the deciding packages have found. [Examine] calls them, and then
// adds the findings, the advice and the texts of the catalogue. Nothing that decides imports this
// folder.
//
// `remora cluster analyze` calls Examine with a saved snapshot, and so gives the same answer on
// another machine.
//
// # Advice
//
// A reason proposes actions by their kind (failover/model/advice). advise dry-runs those that are
// Remora's own commands, with the decision of that command. It drops the refused ones, and moves
// those that replace or lose data to the end. Only the table of kinds makes sentences and commands.
// diagnosis.NextStep selects the one problem that the first screen shows.
package explain
