// A Go service on pgx: `migrate`, or `serve` with one of transaction, copy, report and place.
package main

import (
	"context"
	"log"
	"net/http"
	"os"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
)

const places = `CREATE TABLE IF NOT EXISTS orders (id bigserial PRIMARY KEY, token text, place geography, taste vector(3));
CREATE INDEX IF NOT EXISTS near ON orders USING gist (place); CREATE INDEX IF NOT EXISTS alike ON orders USING hnsw (taste vector_l2_ops);`

const orderAtPlace = `WITH here AS (SELECT ST_Transform(ST_Point(random() * 1e6, random() * 1e6, 3857), 4326)::geography AS place)
INSERT INTO orders (token, place, taste) SELECT $1, place, ARRAY[random(), (SELECT count(*) FROM orders o WHERE ST_DWithin(o.place, here.place, 1e5)),
  coalesce((SELECT id FROM orders ORDER BY taste <-> '[1,1,1]' LIMIT 1), 0)]::vector FROM here`

func order(ctx context.Context, pool *pgxpool.Pool, token string) error {
	if os.Args[2] == "copy" {
		_, err := pool.CopyFrom(ctx, pgx.Identifier{"orders"}, []string{"token"}, pgx.CopyFromRows([][]any{{token}}))
		return err
	}
	if os.Args[2] == "place" {
		_, err := pool.Exec(ctx, orderAtPlace, token)
		return err
	}
	return pgx.BeginFunc(ctx, pool, func(tx pgx.Tx) error {
		rows, _ := tx.Query(ctx, "SELECT * FROM orders WHERE id = $1", 1)
		if _, err := pgx.CollectRows(rows, pgx.RowToMap); err != nil || os.Args[2] == "report" {
			return err
		}
		_, err := tx.Exec(ctx, "INSERT INTO orders (token) VALUES ($1)", token)
		return err
	})
}

func main() {
	pool, err := pgxpool.New(context.Background(), os.Getenv("URL"))
	if err != nil {
		log.Fatal(err)
	}
	if os.Args[1] == "migrate" {
		change := "CREATE TABLE IF NOT EXISTS orders (id bigserial PRIMARY KEY, token text); ALTER TABLE orders ADD note_" + os.Getenv("RELEASE") + " text"
		if os.Args[2] == "place" {
			change = places + change
		}
		if _, err := pool.Exec(context.Background(), change); err != nil {
			log.Fatal(err)
		}
		return
	}
	http.HandleFunc("POST /orders", func(w http.ResponseWriter, r *http.Request) {
		if err := order(r.Context(), pool, r.FormValue("token")); err != nil {
			http.Error(w, err.Error(), http.StatusInternalServerError)
		}
	})
	log.Fatal(http.ListenAndServe("127.0.0.1:"+os.Getenv("PORT"), nil))
}
