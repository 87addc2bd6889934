package main

import (
	"context"
	"errors"
	"os"
	"path/filepath"

	"github.com/remora-ha/remora/api"
)

// questions are the commands whose output a sample keeps, by the name of the file.
var questions = map[string][]string{
	"recovery-list.json":  {"recovery", "list", "--json"},
	"token-list.json":     {"token", "list", "--json"},
	"status.json":         {"status", "--json"},
	"operation-list.json": {"operation", "list", "--json"},
	"events.json":         {"events", "--limit", "1000", "--json"},
	"rescued-list.json":   {"rescued", "list", "--json"},
	"server-list.json":    {"server", "list", "--json"},
	"config-export.json":  {"config", "export", "--json"},
	"config-export.yaml":  {"config", "export"},
}

// save writes the answers of node1, stops it, and copies its files.
func (h history) save(ctx context.Context, dir string) error {
	answers := filepath.Join(dir, "answers")
	if err := os.MkdirAll(answers, 0o755); err != nil {
		return err
	}
	for name, args := range questions {
		if err := h.saveAnswer(ctx, filepath.Join(answers, name), args...); err != nil {
			return err
		}
	}
	rescued, err := api.ListRescued.Send(ctx, h.Client(0))
	if err != nil {
		return err
	}
	for _, file := range rescued {
		if err := h.saveAnswer(ctx, filepath.Join(answers, "rescued-show-"+file.ID), "rescued", "show", file.ID); err != nil {
			return err
		}
	}
	if _, err := h.remora(ctx, "fleet", "backup", filepath.Join(dir, "backup.json")); err != nil {
		return err
	}
	config, err := os.ReadFile(configFile)
	return errors.Join(err, h.Sidecars[0].Stop(ctx),
		os.WriteFile(filepath.Join(dir, "config.yaml"), config, 0o644),
		os.CopyFS(filepath.Join(dir, "data"), os.DirFS(dataDir)))
}

func (h history) saveAnswer(ctx context.Context, file string, args ...string) error {
	out, err := h.remora(ctx, args...)
	// The exit code of `status` describes the cluster, which has a dead replica.
	if isAnswer := err == nil || (args[0] == "status" && len(out) > 0); !isAnswer {
		return err
	}
	return os.WriteFile(file, out, 0o644)
}
