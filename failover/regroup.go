package failover

// Regroups says that the intent does not block writes yet, because replicas are still being moved.
func (i *Intent) Regroups() bool { return i != nil && len(i.Regroup) > 0 }
