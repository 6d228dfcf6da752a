import Config

config :shop, ecto_repos: [Shop.Repo]
config :shop, Shop.Repo, hostname: "localhost", port: 5432, database: "shop_test"
