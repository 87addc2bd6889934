// Package hooks runs commands that operators have configured: hooks of recoveries, commands that
// cut off a ProxySQL, and commands that clone servers. The callers decide what runs and when.
//
// A command has a time limit. When it expires, the whole process group is killed. Only processes in
// another session survive that. A command has ended when its own process has ended. Its background
// processes continue, and should not write to the output of the command.
//
// The result contains the beginning and the end of the output. A command gets only those of
// Remora's environment variables that are listed in inherited, so it gets no secrets.
package hooks
