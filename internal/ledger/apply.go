package ledger

// Apply executes the command at an index of the Raft log. It is the only way to change a state. The
// same state, index and command always give the same new state and result. A refused command
// changes only Index and Recent. Do not change the command afterwards, because the state uses parts
// of it.
func (s *State) Apply(index uint64, cmd Command) Result {
	if index <= s.Index {
		return refuse(RuleCommand, "command %q at index %d is refused: the state has already applied index %d", cmd.ID,
			index, s.Index)
	}
	s.Index = index
	if cmd.ID == "" {
		return refuse(RuleCommand, "a command without an id is refused: its repetition could not be recognised")
	}
	for _, a := range s.Recent {
		if a.ID == cmd.ID {
			return a.Result
		}
	}
	result := s.execute(index, cmd)
	s.Recent = keepNewest(KeptCommands, s.Recent, Answer{ID: cmd.ID, Result: result})
	return result
}

func (s *State) execute(index uint64, cmd Command) Result {
	op, err := cmd.operation()
	if err != nil {
		return refuse(RuleCommand, "%v", err)
	}
	return op.apply(s, entry{epoch: s.Base + index, at: cmd.At, by: cmd.By})
}

// cluster returns a cluster, or a refusal if it does not exist. The refusal begins with action.
func (s *State) cluster(name, action string) (Cluster, Result) {
	c, ok := s.Clusters[name]
	if !ok {
		return c, refuse(RuleUnknown, "%s is refused: there is no cluster %q; known are %s", action, name,
			list(s.ClusterNames()))
	}
	return c, Result{}
}
