<?php
// The configuration of MediaWiki: that of its installer, with one proxy for each user.
require getenv('STATE') . '/LocalSettings.php';
$proxies = explode(',', getenv('PROXIES'));
$wgDBserver = $proxies[(int) ($_SERVER['HTTP_X_USER'] ?? 0) % count($proxies)];
$wgCacheDirectory = getenv('STATE');
$wgRateLimits = [];
$wgPingback = false;
$wgEnableEmail = false;
$wgShowExceptionDetails = true;
