package main

import "go.etcd.io/etcd/server/v3/embed"

func main() {
	config := embed.NewConfig()
	config.Dir = "data"
	if _, err := embed.StartEtcd(config); err != nil {
		panic(err)
	}
	select {}
}
