package binlog

import "hash/maphash"

// balance is the sum of the hashes of all rows that were written, minus those of all rows that were
// removed. A server logs each row as it really was and became. So if a revert brings the balance of
// some transactions back to zero, each table has exactly its earlier rows.
type balance [2]uint64

var seeds = [2]maphash.Seed{maphash.MakeSeed(), maphash.MakeSeed()}

func (b balance) plus(row balance) balance  { return balance{b[0] + row[0], b[1] + row[1]} }
func (b balance) minus(row balance) balance { return balance{b[0] - row[0], b[1] - row[1]} }

// rowHasher keeps its buffer between rows.
type rowHasher struct{ buffer []byte }

// hash identifies a row by its table and its stored values. It is zero where no row exists. A value
// of variable size begins with its length, so different rows have different bytes.
func (h *rowHasher) hash(r *rows, image *rawImage) balance {
	if image == nil {
		return balance{}
	}
	b := append(h.buffer[:0], r.table.name...)
	for n, value := range image.values {
		switch {
		case !r.isStored(n):
		case value == nil:
			b = append(b, 0)
		default:
			b = append(append(b, 1), value...)
		}
	}
	h.buffer = b
	return balance{maphash.Bytes(seeds[0], b), maphash.Bytes(seeds[1], b)}
}
