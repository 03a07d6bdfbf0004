<?php

// Provides the messenger node of FrameworkBundle's configuration tree, with one change from Symfony
// 8.2: transport options use "key" as their key attribute.

use Symfony\Bundle\FrameworkBundle\DependencyInjection\Configuration;
use Symfony\Component\Config\Definition\ArrayNode;

require_once __DIR__.'/autoload.php';
error_reporting(E_ALL & ~E_USER_DEPRECATED & ~E_DEPRECATED);

/** The node is cached, because building the whole tree takes 20 ms. */
function messengerTree(): ArrayNode
{
    static $framework;
    if (!$framework) {
        $messenger = (new Configuration(false))->getConfigTreeBuilder()->buildTree()->getChildren()['messenger'];
        $messenger->getChildren()['transports']->getPrototype()->getChildren()['options']->setKeyAttribute('key');
        $framework = new ArrayNode('framework');
        $framework->addChild($messenger);
    }

    return $framework;
}
