# A Rails site: `migrate` writes and runs the migrations of this release, and `serve` runs it under Puma.
require "fileutils"
require "rails"
require "active_record/railtie"
require "action_controller/railtie"
require "action_view/railtie"

Rails.env = "production"
FileUtils.mkdir_p(["config", "db/migrate"])
File.write("config/database.yml", "production:\n  url: <%= ENV['URL'] %>\n  #{ENV.fetch('SETTINGS')}\n")

class Shop < Rails::Application
  config.root = Dir.pwd
  config.load_defaults Rails::VERSION::STRING.to_f
  config.eager_load = false
  config.cache_classes = true
  config.secret_key_base = "shop"
  config.logger = Logger.new($stderr)
  config.log_level = :warn
  config.action_controller.allow_forgery_protection = false
  config.exceptions_app = ->(env) { [500, {}, [env["action_dispatch.exception"].inspect]] }
end
Shop.initialize!
Shop.routes.draw { resources :orders, only: %i[index create] }

class Product < ActiveRecord::Base; end

class Order < ActiveRecord::Base
  belongs_to :product
end

class OrdersController < ActionController::Base
  def index
    @last = Order.last
    render inline: "<%= form_with(url: '/orders') { |f| f.collection_select(:product, Product.all, :id, :name) } %>"
  end

  def create
    Order.transaction do
      Order.find_by(id: 1)
      Order.create!(token: params[:token], product: Product.find(params[:product]))
    end
    head :ok
  end
end

if ARGV[0] == "migrate"
  release = Integer(ENV.fetch("RELEASE"))
  first = "create_table(:products) { |t| t.text :name }; create_table(:orders) { |t| t.text :token; t.references :product, foreign_key: true }"
  change = release.zero? ? first : "add_column :orders, :note_#{release}, :text"
  File.write("db/migrate/#{release + 1}_release#{release}.rb", "class Release#{release} < ActiveRecord::Migration[6.1]\n  def change\n    #{change}\n  end\nend\n")
  ActiveRecord::Tasks::DatabaseTasks.migrate
  Product.find_or_create_by!(name: "tea")
else
  require "rack/handler/puma"
  handler = defined?(Rackup) ? Rackup::Handler::Puma : Rack::Handler::Puma
  handler.run(Shop, Host: "127.0.0.1", Port: Integer(ENV.fetch("PORT")))
end
