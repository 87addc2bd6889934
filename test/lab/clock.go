package lab

import (
	"bytes"
	"debug/elf"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"time"
)

// ClockJumpsAvailable returns why ShiftClock does not work on this machine, or nil if it does.
func ClockJumpsAvailable() error {
	if runtime.GOARCH != "amd64" {
		return errors.New("it needs an amd64 processor")
	}
	_, err := faketime()
	return err
}

func faketime() (string, error) {
	if found, _ := filepath.Glob("/usr/lib/*/faketime/libfaketimeMT.so.1"); len(found) > 0 {
		return found[0], nil
	}
	return "", errors.New("it needs the Debian package libfaketime")
}

// faketimeEnv lets libfaketime read the offset of a server's clock from a file. A server waits for
// absolute times of day, which that library translates for the kernel.
func faketimeEnv(file string) ([]string, error) {
	library, err := faketime()
	if err != nil {
		return nil, err
	}
	return []string{"LD_PRELOAD=" + library, "FAKETIME_TIMESTAMP_FILE=" + file, "FAKETIME_CACHE_DURATION=1",
		"FAKETIME_DONT_FAKE_MONOTONIC=1", "NO_FAKE_STAT=1",
		"FAKETIME_FORCE_MONOTONIC_FIX=0", // with it, each timed wait returns at once
	}, os.WriteFile(file, []byte("+0\n"), 0o644)
}

// ShiftClock sets the server's time of day to the true time plus an offset in whole seconds, within
// a second. The server needs [ServerOptions.ShiftableClock].
func (s *Server) ShiftClock(offset time.Duration) error {
	file := filepath.Join(s.dir, "clock")
	if err := os.WriteFile(file+".new", fmt.Appendf(nil, "%+d\n", offset/time.Second), 0o644); err != nil {
		return err
	}
	return os.Rename(file+".new", file)
}

// ShiftClock sets the time of day of the running process to the true time plus an offset in whole
// seconds. The monotonic clock does not change, and a restart ends the shift.
//
// A Go program ignores LD_PRELOAD. So this replaces clock_gettime in the process's own copy of the
// vDSO, the code that the kernel provides for reading clocks.
func (p *Process) ShiftClock(offset time.Duration) error {
	if !p.Frozen() { // no thread may run the code while it changes
		if err := p.Freeze(); err != nil {
			return err
		}
		defer p.Thaw() //nolint:errcheck // it fails only if the process has ended
	}
	if err := replaceClockGettime(p.PID(), int32(offset/time.Second)); err != nil {
		return fmt.Errorf("shift the clock of %s: %w", p.Name, err)
	}
	return nil
}

var vdsoRange = regexp.MustCompile(`(?m)^([0-9a-f]+)-([0-9a-f]+) .*\[vdso\]$`)

func replaceClockGettime(pid int, seconds int32) error {
	maps, err := os.ReadFile(fmt.Sprintf("/proc/%d/maps", pid))
	found := vdsoRange.FindSubmatch(maps)
	if found == nil {
		return errors.Join(errors.New("it has no vDSO"), err)
	}
	start, _ := strconv.ParseInt(string(found[1]), 16, 64)
	end, _ := strconv.ParseInt(string(found[2]), 16, 64)
	memory, err := os.OpenFile(fmt.Sprintf("/proc/%d/mem", pid), os.O_RDWR, 0)
	if err != nil {
		return err
	}
	defer memory.Close()
	image := make([]byte, end-start)
	if _, err := memory.ReadAt(image, start); err != nil {
		return err
	}
	library, err := elf.NewFile(bytes.NewReader(image))
	if err != nil {
		return err
	}
	symbols, err := library.DynamicSymbols()
	i := slices.IndexFunc(symbols, func(s elf.Symbol) bool { return s.Name == "__vdso_clock_gettime" })
	if i < 0 {
		return errors.Join(errors.New("its vDSO has no clock_gettime"), err)
	}
	code := []byte{
		0xb8, 228, 0, 0, 0, 0x0f, 0x05, // mov eax, SYS_clock_gettime; syscall
		0x85, 0xff, 0x75, 7, // skip the addition unless the clock is CLOCK_REALTIME
		0x48, 0x81, 0x06, // add [rsi], seconds
	}
	code = append(binary.LittleEndian.AppendUint32(code, uint32(seconds)), 0xc3) // ret
	// The new code goes into the padding at the end of the vDSO, and the old function jumps there.
	entry, padding := start+int64(symbols[i].Value), end-int64(len(code))
	if _, err := memory.WriteAt(code, padding); err != nil {
		return err
	}
	_, err = memory.WriteAt(binary.LittleEndian.AppendUint32([]byte{0xe9}, uint32(padding-entry-5)), entry)
	return err
}
