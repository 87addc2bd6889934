<?php
// The configuration and the entry point of WordPress. On the command line it installs the site, and
// prints a password for the REST API.
$proxies = explode(',', getenv('PROXIES'));
define('DB_HOST', $proxies[(int) ($_SERVER['HTTP_X_USER'] ?? 0) % count($proxies)]);
define('DB_NAME', 'lab');
define('DB_USER', getenv('DB_USER'));
define('DB_PASSWORD', getenv('DB_PASSWORD'));
define('DB_CHARSET', 'utf8mb4');
define('ABSPATH', getenv('SITES') . '/wordpress/');
define('WP_CONTENT_DIR', getenv('STATE'));
define('WP_HOME', getenv('SITE_URL'));
define('WP_SITEURL', WP_HOME);
define('WP_ENVIRONMENT_TYPE', 'local'); // permits passwords without HTTPS
define('WP_HTTP_BLOCK_EXTERNAL', true);
define('DISABLE_WP_CRON', true);
$table_prefix = 'wp_';

function wp_mail()
{
    return true;
}

if (PHP_SAPI === 'cli') {
    define('WP_INSTALLING', true);
    require ABSPATH . 'wp-settings.php';
    require ABSPATH . 'wp-admin/includes/upgrade.php';
    $site = wp_install('Lab', 'editor', 'editor@lab.test', false);
    echo WP_Application_Passwords::create_new_application_password($site['user_id'], ['name' => 'lab'])[0];
} else {
    require ABSPATH . 'wp-settings.php';
    wp();
}
