# Configures all applications of the umbrella, as in
#
#     config :logger, level: :info
#
import Config
