// Package promotion decides which replica becomes the primary. rules_promotion.go lists every
// reason against a candidate, choice.go ranks the others, and acknowledged.go refuses a choice that
// could lose acknowledged transactions.
package promotion
