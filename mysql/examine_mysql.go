package mysql

import "context"

// mysqlOrigins reads where the values of MySQL's variables come from.
func (e *examiner) mysqlOrigins(ctx context.Context) (err error) {
	e.found.Origins, err = e.startupVariables(ctx, "origins of variables", "SELECT ON performance_schema.variables_info",
		"SELECT VARIABLE_NAME AS name, VARIABLE_SOURCE AS value FROM performance_schema.variables_info")
	if err == nil {
		e.found.Persisted, err = e.startupVariables(ctx, "persisted variables",
			"SELECT ON performance_schema.persisted_variables",
			"SELECT VARIABLE_NAME AS name, VARIABLE_VALUE AS value FROM performance_schema.persisted_variables")
	}
	return err
}

const configuredOnMySQL = "SELECT VARIABLE_NAME AS name FROM performance_schema.variables_info" +
	" WHERE VARIABLE_SOURCE NOT IN ('COMPILED', 'DYNAMIC')"
