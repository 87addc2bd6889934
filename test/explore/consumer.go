package explore

import (
	"context"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"slices"
	"strconv"

	"github.com/go-mysql-org/go-mysql/client"
	"github.com/go-mysql-org/go-mysql/mysql"

	"github.com/remora-ha/remora/test/lab"
)

const consumerID = 5400

// consumer reads the binary log of a server. One kind registers as a replica, as gh-ost does. The
// other one does not, and acknowledges transactions, as some binary log servers do. The library's
// own reader always registers, so this code sends the commands itself.
func consumer(acknowledges bool) func(context.Context, *run, call) (undo, error) {
	return func(ctx context.Context, r *run, c call) (undo, error) {
		file, size, err := lastBinlog(ctx, c.component)
		if err != nil {
			return nil, err
		}
		conn, err := client.ConnectWithDialer(ctx, "tcp", c.db.Addr, lab.ReplUser.Name, lab.ReplUser.Password, "",
			r.toolHost.Dial)
		if err != nil {
			return nil, err
		}
		socket := conn.Conn.Conn
		context.AfterFunc(ctx, func() { _ = socket.Close() })
		settings := "SET @master_binlog_checksum='NONE', @source_binlog_checksum='NONE', @mariadb_slave_capability=4, " +
			"@master_heartbeat_period=1000000000, @source_heartbeat_period=1000000000"
		if acknowledges {
			settings += ", @rpl_semi_sync_slave=1, @rpl_semi_sync_replica=1"
		}
		if _, err = conn.Execute(settings); err == nil && !acknowledges {
			err = register(socket, r.toolHost.Addr(9))
		}
		if err != nil {
			return nil, errors.Join(err, socket.Close())
		}
		offset, _ := strconv.Atoi(size)
		r.background.Go(func() { r.note("the consumer ended: %v", readBinlog(socket, file, offset)) })
		return func(context.Context) error { _ = socket.Close(); return nil }, nil
	}
}

func register(socket net.Conn, addr string) error {
	host, portText, _ := net.SplitHostPort(addr)
	port, _ := strconv.Atoi(portText)
	if err := writePacket(socket, []byte{mysql.COM_REGISTER_SLAVE}, mysql.Uint32ToBytes(consumerID),
		[]byte{byte(len(host))}, []byte(host), []byte{0, 0}, mysql.Uint16ToBytes(uint16(port)),
		make([]byte, 8)); err != nil {
		return err
	}
	_, err := readPacket(socket)
	return err
}

// readBinlog reads events until the connection ends, and acknowledges those for which the server
// asks. The format is that of "Semi-Sync Replication" in MariaDB's protocol documentation.
func readBinlog(socket net.Conn, file string, offset int) error {
	const (
		semiSyncMagic = 0xef
		rotateEvent   = 4
		headerSize    = 19
	)
	err := writePacket(socket, []byte{mysql.COM_BINLOG_DUMP}, mysql.Uint32ToBytes(uint32(offset)), []byte{0, 0},
		mysql.Uint32ToBytes(consumerID), []byte(file))
	for err == nil {
		var packet []byte
		if packet, err = readPacket(socket); len(packet) < 3+headerSize || packet[1] != semiSyncMagic {
			continue
		}
		event := packet[3:]
		if name := event[min(headerSize+8, len(event)):]; event[4] == rotateEvent && len(name) >= len(file) {
			file = string(name[:len(file)])
		}
		if packet[2]&1 != 0 {
			end := binary.LittleEndian.Uint32(event[13:])
			err = writePacket(socket, []byte{semiSyncMagic}, mysql.Uint64ToBytes(uint64(end)), []byte(file))
		}
	}
	return err
}

func writePacket(socket net.Conn, parts ...[]byte) error {
	payload := slices.Concat(parts...)
	_, err := socket.Write(append(mysql.Uint32ToBytes(uint32(len(payload))), payload...))
	return err
}

func readPacket(socket net.Conn) ([]byte, error) {
	var header [4]byte
	if _, err := io.ReadFull(socket, header[:]); err != nil {
		return nil, err
	}
	payload := make([]byte, binary.LittleEndian.Uint32(header[:])&0xffffff)
	if _, err := io.ReadFull(socket, payload); err != nil {
		return nil, err
	}
	if len(payload) > 3 && payload[0] == mysql.ERR_HEADER {
		return nil, errors.New(string(payload[3:]))
	}
	return payload, nil
}
