<?php

namespace Composer;

/**
 * Composer generates this class in each installation, and Symfony 6 and newer need it to compile a container.
 * With the system's packages, Composer has installed nothing. Symfony then detects components by their classes.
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
