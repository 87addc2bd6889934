package api

import (
	"context"
	"net/http"
	"net/url"
)

// Report returns the report about a recovery. The format is markdown or html.
func (c *Client) Report(ctx context.Context, id, format string) (string, error) {
	path := "/v1/recoveries/" + url.PathEscape(id) + "/report?format=" + url.QueryEscape(format)
	res, err := c.send(ctx, http.MethodGet, path, nil)
	if err != nil {
		return "", err
	}
	if res.code != http.StatusOK {
		return "", c.errorOf(http.MethodGet, path, res)
	}
	return string(res.body), nil
}
