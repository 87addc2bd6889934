package sqltext

import "slices"

// span is a range of error numbers, with both ends.
type span struct{ first, last int }

func (s span) has(number int) bool { return s.first <= number && number <= s.last }

func isListed(number int, numbers []int, spans []span) bool {
	return slices.Contains(numbers, number) || slices.ContainsFunc(spans, func(s span) bool { return s.has(number) })
}

// hasOnlyNames reports whether the arguments of a message are only names, settings, GTIDs and
// counts, in MySQL and in MariaDB. A translation has the same arguments.
func hasOnlyNames(number int) bool { return isListed(number, plainNumbers, plainSpans) }

var plainNumbers = []int{
	// Logins, connections and privileges
	1094, 1095, 1129, 1130, 1133, 1135, 1141, 1142, 1143, 1184, 1226, 1227, 1251, 1317, 1370, 1396, 1410, 1449, 1524,
	1698, 1819, 1820, 1827, 1862, 1927, 3032, 3056, 3118, 3159, 3169, 3202, 3879, 3955, 4031, 4151,
	// Disks and memory
	3, 1004, 1005, 1021, 1026, 1030, 1114, 1180, 1181,
	// Databases, tables and locks
	1007, 1008, 1032, 1054, 1099, 1100, 1109, 1136, 1146, 1213, 1223, 1242, 1305, 1399, 1412, 1539, 1689, 1792, 1836,
	1932, 1969, 3024, 3572, 3989,
	// Settings and plugins
	1125, 1126, 1193, 1210, 1228, 1229, 1231, 1232, 1235, 1238, 1290, 1621, 1968, 3111, 3883, 4045,
	// Replication and binary logs
	29, 1186, 1220, 1236, 1254, 1255, 1371, 1373, 1380, 1381, 1534, 1598, 1609, 1617, 1677, 1704, 1730, 1794, 1802, 1864,
	1871, 1872, 1875, 1876, 1885, 3017, 3021, 3030, 3546, 3634, 3707, 3857, 3957, 3992, 3993, 4011,
	// ProxySQL cannot reach a server
	9001, 9002,
}

var plainSpans = []span{
	{1036, 1047}, {1049, 1051}, {1053, 1053}, // resources, logins and missing objects
	{1152, 1161},                             // the network
	{1197, 1207},                             // replication threads, limits and locks
	{1661, 1667},                             // the format of the binary log
	{1766, 1790}, {1837, 1843}, {1933, 1938}, // GTIDs and named connections
	{1940, 1956}, // GTIDs of MariaDB
	{3074, 3086}, // channels
	{3862, 3875}, // clones
	{3925, 3928}, // PRIVILEGE_CHECKS_USER
}

// isOfThread reports whether an error is about the connection or the logs of a replication thread,
// and not about the content of an event.
func isOfThread(number int) bool { return isListed(number, threadNumbers, threadSpans) }

var threadNumbers = []int{1201, 1218, 1236, 1590, 1593, 1594, 1595, 1597, 1623, 1743, 1744, 1872, 1950, 1964, 3030, 4052}

var threadSpans = []span{
	{2000, 2099},   // the client library
	{13113, 13125}, // MySQL's numbers for the errors above since 8.0
}
