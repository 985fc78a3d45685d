package main

import (
	"context"
	"errors"
	"log"
	"os"

	"github.com/jackc/pgx/v5"
)

// Adds a mail twice in a transaction that commits, and another in one that rolls back.
func init() {
	if os.Getenv("DRIVER") == "" {
		return
	}
	ctx := context.Background()
	db, err := pgx.Connect(ctx, os.Getenv("DATABASE_URL"))
	if err != nil {
		log.Fatal(err)
	}

	err = pgx.BeginFunc(ctx, db, func(tx pgx.Tx) error {
		return errors.Join(AddMail(ctx, tx, "kept", "it's 100% ü"), AddMail(ctx, tx, "kept", "again"))
	})
	if err != nil {
		log.Fatal(err)
	}
	_ = pgx.BeginFunc(ctx, db, func(tx pgx.Tx) error {
		return errors.Join(AddMail(ctx, tx, "dropped", ""), errors.New("roll back"))
	})
	os.Exit(0)
}
