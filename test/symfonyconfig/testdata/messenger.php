<?php

// Provides the messenger node of Symfony's configuration tree. Older versions get one change from
// Symfony 8.2: transport options use "key" as their key attribute.

use Symfony\Bundle\FrameworkBundle\DependencyInjection\Configuration;
use Symfony\Component\Config\Definition\ArrayNode;
use Symfony\Component\DependencyInjection\ContainerBuilder;
use Symfony\Component\Messenger\MessengerBundle;

require_once __DIR__.'/../../symfony/testdata/autoload.php';
error_reporting(E_ALL & ~E_USER_DEPRECATED & ~E_DEPRECATED);

/** Before Symfony 8.2, Messenger is part of FrameworkBundle. */
function messengerNode(): ArrayNode
{
    if (!class_exists(MessengerBundle::class)) {
        return (new Configuration(false))->getConfigTreeBuilder()->buildTree()->getChildren()['messenger'];
    }
    $extension = (new MessengerBundle())->getContainerExtension();

    return $extension->getConfiguration([], new ContainerBuilder())->getConfigTreeBuilder()->buildTree();
}

/** The node is cached, because building the whole tree takes 20 ms. */
function messengerTree(): ArrayNode
{
    static $framework;
    if (!$framework) {
        $messenger = messengerNode();
        $messenger->getChildren()['transports']->getPrototype()->getChildren()['options']->setKeyAttribute('key');
        $framework = new ArrayNode('framework');
        $framework->addChild($messenger);
    }

    return $framework;
}
