<?php

namespace Composer;

/**
 * Replaces the class that Composer generates, which Symfony 6 and newer need to compile a container.
 * It reports no packages, so Symfony detects the system's components by their classes.
 */
final class InstalledVersions
{
    public static function isInstalled(string $package, bool $includeDevRequirements = true): bool
    {
        return false;
    }

    public static function getVersion(string $package): ?string
    {
        return null;
    }
}
