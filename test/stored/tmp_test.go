package stored
var releases = []string{"51d0e16a","c39fbaf1"}
