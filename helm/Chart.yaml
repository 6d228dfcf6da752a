apiVersion: v2
name: aiex
description: A coding assistant for teams that write Elixir, run by the team itself
type: application
version: 0.6.0
appVersion: 0.6.0
kubeVersion: ">=1.30.0-0"
keywords: [elixir, assistant, llm]
