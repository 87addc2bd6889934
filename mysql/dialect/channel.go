package dialect

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/mysql/sqltext"
)

// Channel is a replication channel, with the details that the steps need.
type Channel struct {
	topology.Source
	AutoFailover    bool   // the replica changes its source automatically (MySQL)
	Activity        string // changes with everything that arrives from the source
	ApplierState    string // the state of the SQL thread, in the words of the server
	SourceLog       string // the binary log of the source that is read; empty until the first connection
	ReadPosition    string // the position in the source's binary log that was read
	AppliedPosition string // and that was applied
	relayLog        topology.Coordinates
	User            string
	PublicKeyFile   string // the public key of the source, for connections that are not encrypted (MySQL)
	ConnectRetry    int    // seconds
	Retries         *int   // until the receiver gives up, 0 for never; nil: not known (MariaDB)
}

// AppliedAll reports whether the SQL thread waits at the end of the relay log.
func (c *Channel) AppliedAll() bool {
	return strings.Contains(c.ApplierState, "has read all relay log")
}

// FirstVerifyingMariaDB is the release that verifies a certificate without an authority.
const FirstVerifyingMariaDB = 110400

// tlsClause returns the TLS options of CHANGE REPLICATION SOURCE, whose names begin with a word.
func (o SourceOptions) tlsClause(word string) string {
	t := o.TLS
	if o.RemovesCertificate {
		return fmt.Sprintf(", %[1]s_SSL_CERT='', %[1]s_SSL_KEY=''", word)
	}
	if t == nil {
		return ""
	}
	var b strings.Builder
	fmt.Fprintf(&b, ", %s_SSL=%d", word, number(t.On))
	for _, option := range []struct{ name, value string }{
		{"SSL_CA", t.CA}, {"SSL_CAPATH", t.CAPath}, {"SSL_CERT", t.Cert}, {"SSL_KEY", t.Key}, {"SSL_CRL", t.CRL},
		{"SSL_CRLPATH", t.CRLPath}, {"SSL_CIPHER", t.Cipher}, {"TLS_VERSION", t.Versions},
	} {
		if option.value != "" {
			fmt.Fprintf(&b, ", %s_%s=%s", word, option.name, sqltext.Quote(option.value))
		}
	}
	if t.On || t.Verify { // MariaDB 11.4 verifies by default
		fmt.Fprintf(&b, ", %s_SSL_VERIFY_SERVER_CERT=%d", word, number(t.Verify))
	}
	return b.String()
}

// readTLS reads the TLS options of a channel. It is zero if the channel does not use them.
func readTLS(line sqltext.Row, src string) topology.ChannelTLS {
	if !line.On(src + "_SSL_Allowed") {
		return topology.ChannelTLS{}
	}
	return topology.ChannelTLS{
		On: true, Verify: line.On(src + "_SSL_Verify_Server_Cert"), CA: line[src+"_SSL_CA_File"],
		CAPath: line[src+"_SSL_CA_Path"], Cert: line[src+"_SSL_Cert"], Key: line[src+"_SSL_Key"], CRL: line[src+"_SSL_Crl"],
		CRLPath: line[src+"_SSL_Crlpath"], Cipher: line[src+"_SSL_Cipher"], Versions: line[src+"_TLS_Version"],
	}
}

// columnWords are parts of the column names of SHOW REPLICA STATUS. MySQL renamed them.
type columnWords struct{ source, replica string }

var (
	oldColumns = columnWords{source: "Master", replica: "Slave"}
	newColumns = columnWords{source: "Source", replica: "Replica"}
)

// filterColumns are equal in all servers.
var filterColumns = []string{
	"Replicate_Do_DB", "Replicate_Ignore_DB", "Replicate_Do_Table", "Replicate_Ignore_Table",
	"Replicate_Wild_Do_Table", "Replicate_Wild_Ignore_Table", "Replicate_Rewrite_DB",
	"Replicate_Do_Domain_Ids", "Replicate_Ignore_Domain_Ids", "Replicate_Ignore_Server_Ids",
}

// newChannel reads the columns that all servers have. It returns nil if no source is configured.
func newChannel(line sqltext.Row, words columnWords) *Channel {
	src, rep := words.source, words.replica
	if line[src+"_Host"] == "" {
		return nil
	}
	c := &Channel{
		Source: topology.Source{
			Addr: line.Addr(src+"_Host", src+"_Port"),
			IO:   thread(line[rep+"_IO_Running"]), SQL: thread(line[rep+"_SQL_Running"]),
			IOError: line["Last_IO_Error"], SQLError: line["Last_SQL_Error"],
			IOErrno: line.Integer("Last_IO_Errno"), SQLErrno: line.Integer("Last_SQL_Errno"),
			Filters: filters(line), TLS: readTLS(line, src),
		}, ApplierState: line.Get(rep+"_SQL_Running_State", rep+"_SQL_State"), SourceLog: line[src+"_Log_File"],
		ReadPosition:    line[src+"_Log_File"] + ":" + line["Read_"+src+"_Log_Pos"],
		AppliedPosition: line["Relay_"+src+"_Log_File"] + ":" + line["Exec_"+src+"_Log_Pos"],
		relayLog:        line.Coordinates("Relay_Log_File", "Relay_Log_Pos"),
		User:            line[src+"_User"], ConnectRetry: line.Integer("Connect_Retry"),
	}
	if n, err := strconv.Atoi(line[src+"_Retry_Count"]); err == nil {
		c.Retries = &n
	}
	// A replica forgets the name of the source's log when it gets another source, and learns it at
	// the first connection.
	c.NeverConnected = c.SourceLog == "" && c.IO == topology.ThreadNo && c.IOErrno == 0
	if lag, ok := line.Seconds("Seconds_Behind_" + src); ok {
		c.Lag = &lag
	}
	c.Delay, _ = line.Seconds("SQL_Delay")
	c.WillSkip = line.Integer("Skip_Counter") > 0
	c.HasUntil = line["Until_Condition"] != "" && line["Until_Condition"] != "None"
	return c
}

// addPositions reads the ID of the source, and for a channel without GTID its positions in the
// source's binary log.
func (c *Channel) addPositions(line sqltext.Row, words columnWords) {
	src := words.source
	c.SourceID = line.Get(src+"_UUID", src+"_Server_Id")
	if c.SourceID == "0" {
		c.SourceID = "" // not connected since the server started
	}
	read := line.Coordinates(src+"_Log_File", "Read_"+src+"_Log_Pos")
	applied := line.Coordinates("Relay_"+src+"_Log_File", "Exec_"+src+"_Log_Pos")
	c.AppliedOffset = applied.Pos
	if read.File == applied.File && read.Pos > applied.Pos {
		c.UnappliedBytes = read.Pos - applied.Pos
	}
	if !c.GTID {
		c.ReadTo, c.AppliedTo = read, applied
	}
}

func thread(v string) topology.Thread {
	switch v {
	case "Yes":
		return topology.ThreadYes
	case "No":
		return topology.ThreadNo
	case "Connecting", "Preparing": // MariaDB: Preparing before the first attempt
		return topology.ThreadConnecting
	default:
		return ""
	}
}

// filters returns one text for all replication filters: equal texts mean equal filters.
func filters(line sqltext.Row) string {
	var set []string
	for _, name := range filterColumns {
		if v := line[name]; v != "" {
			set = append(set, strings.ToLower(strings.TrimPrefix(name, "Replicate_"))+"="+v)
		}
	}
	return strings.Join(set, " ")
}
