// Package event defines the events that the API and webhooks deliver.
package event
