package cli

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"gopkg.in/yaml.v3"

	"github.com/remora-ha/remora/sidecar/config"
	"github.com/remora-ha/remora/sidecar/offline"
)

// checkTimeout is how long `remora config check` waits for ProxySQL and the servers.
const checkTimeout = 10 * time.Second

func (a *app) checkConfig(ctx context.Context, file string, cfg *config.Config, isOffline bool) error {
	logIns, proxy := []offline.LoginCheck{}, ""
	if !isOffline {
		ctx, cancel := context.WithTimeout(ctx, checkTimeout)
		defer cancel()
		var err error
		if proxy, err = offline.CheckProxy(ctx, cfg); err != nil {
			return err
		}
		found, err := offline.CheckLogins(ctx, cfg)
		if err != nil {
			return err
		}
		logIns = append(logIns, found...)
	}
	data := offline.CheckData(cfg)
	refused := slices.ContainsFunc(logIns, isRefused) || data.Error != ""
	err := a.give(map[string]any{"ok": !refused, "file": file, "log_ins": logIns, "proxysql_error": proxy, "data_dir": data,
		"exposed_secrets": cfg.ExposedSecrets(), "warnings": append([]string{}, configWarnings(cfg)...)}, func(p *page) {
		viewVerdictOfCheck(p, file, logIns, proxy, data)
		viewConfig(p, cfg)
		viewLogIns(p, logIns)
	})
	if data.Error != "" { // on stderr, because the scripts of the package hide stdout
		return errors.Join(err, exitWith(exitUnhealthy, errors.New(data.Error)))
	}
	return errors.Join(err, exitIf(refused, exitUnhealthy))
}

// showConfig prints the configuration with its YAML keys.
func (a *app) showConfig(cfg *config.Config) error {
	raw, err := cfg.YAML()
	if err != nil {
		return fmt.Errorf("cannot print the configuration: %w", err)
	}
	if !a.flags.json {
		_, err := a.out.Write(raw)
		return err
	}
	var doc map[string]any
	if err := yaml.Unmarshal(raw, &doc); err != nil {
		return fmt.Errorf("cannot print the configuration: %w", err)
	}
	return a.printJSON(doc)
}
