<?php

// Stands in for the autoloader of a Symfony 8.2 whose inbox classes have been renamed.

namespace Symfony\Component\HttpKernel;

final class Kernel
{
    public const VERSION = '8.2.0';
    public const VERSION_ID = 80200;
}
