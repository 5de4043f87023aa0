// Produces and consumes with franz-go. The arguments and line format are those of ../lines.py.
package main

import (
	"bufio"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	krb5 "github.com/jcmturner/gokrb5/v8/client"
	krb5config "github.com/jcmturner/gokrb5/v8/config"
	"github.com/jcmturner/gokrb5/v8/keytab"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/kerberos"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"
)

const lineBytesMax = 64 << 20

type security struct {
	CAFile, KeyFile           string
	Mechanism, User, Password string
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func check(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func tlsOf(settings security) *tls.Config {
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(must(os.ReadFile(settings.CAFile)))
	config := &tls.Config{RootCAs: roots}
	if settings.KeyFile != "" {
		pair := must(tls.LoadX509KeyPair(settings.KeyFile, settings.KeyFile))
		config.Certificates = []tls.Certificate{pair}
	}
	return config
}

func options(bootstrap string) []kgo.Opt {
	all := []kgo.Opt{kgo.SeedBrokers(bootstrap)}
	text := os.Getenv("COMPAT_CLIENT_SECURITY")
	if text == "" {
		return all
	}
	var settings security
	check(json.Unmarshal([]byte(text), &settings))
	if settings.CAFile != "" {
		all = append(all, kgo.DialTLSConfig(tlsOf(settings)))
	}
	scramAuth := scram.Auth{User: settings.User, Pass: settings.Password}
	switch settings.Mechanism {
	case "PLAIN":
		auth := plain.Auth{User: settings.User, Pass: settings.Password}
		all = append(all, kgo.SASL(auth.AsMechanism()))
	case "SCRAM-SHA-256":
		all = append(all, kgo.SASL(scramAuth.AsSha256Mechanism()))
	case "SCRAM-SHA-512":
		all = append(all, kgo.SASL(scramAuth.AsSha512Mechanism()))
	case "OAUTHBEARER":
		all = append(all, kgo.SASL(oauth.Auth{Token: settings.Password}.AsMechanism()))
	case "GSSAPI":
		user, realm, _ := strings.Cut(settings.User, "@")
		config := must(krb5config.Load(os.Getenv("KRB5_CONFIG")))
		tickets := krb5.NewWithKeytab(user, realm, must(keytab.Load(settings.Password)), config)
		all = append(all, kgo.SASL(kerberos.Auth{Client: tickets, Service: "kafka"}.AsMechanism()))
	}
	return all
}

func fromHex(text string) []byte {
	if text == "-" {
		return nil
	}
	return append([]byte{}, must(hex.DecodeString(text))...)
}

func toHex(data []byte) string {
	if data == nil {
		return "-"
	}
	return hex.EncodeToString(data)
}

func recordOf(topic, line string) *kgo.Record {
	fields := strings.Split(line, "\t")
	record := &kgo.Record{
		Topic:     topic,
		Partition: int32(must(strconv.Atoi(fields[0]))),
		Timestamp: time.UnixMilli(must(strconv.ParseInt(fields[2], 10, 64))),
		Key:       fromHex(fields[3]),
		Value:     fromHex(fields[4]),
	}
	for _, header := range strings.Split(fields[5], ",") {
		if name, value, found := strings.Cut(header, "="); found {
			key := string(fromHex(name))
			record.Headers = append(record.Headers, kgo.RecordHeader{Key: key, Value: fromHex(value)})
		}
	}
	return record
}

func lineOf(record *kgo.Record) string {
	headers := make([]string, len(record.Headers))
	for i, header := range record.Headers {
		headers[i] = hex.EncodeToString([]byte(header.Key)) + "=" + toHex(header.Value)
	}
	return fmt.Sprintf("%d\t%d\t%d\t%s\t%s\t%s\n", record.Partition, record.Offset,
		record.Timestamp.UnixMilli(), toHex(record.Key), toHex(record.Value), strings.Join(headers, ","))
}

var codecs = map[string]kgo.CompressionCodec{
	"none":   kgo.NoCompression(),
	"gzip":   kgo.GzipCompression(),
	"snappy": kgo.SnappyCompression(),
	"lz4":    kgo.Lz4Compression(),
	"zstd":   kgo.ZstdCompression(),
}

func write(bootstrap, path, topic, codec string) {
	client := must(kgo.NewClient(append(options(bootstrap),
		kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.ProducerBatchCompression(codecs[codec]),
		kgo.AllowAutoTopicCreation(),
	)...))
	defer client.Close()
	file := must(os.Open(path))
	defer file.Close()
	lines := bufio.NewScanner(file)
	lines.Buffer(nil, lineBytesMax)
	written := func(_ *kgo.Record, err error) { check(err) }
	for lines.Scan() {
		client.Produce(context.Background(), recordOf(topic, lines.Text()), written)
	}
	check(lines.Err())
	check(client.Flush(context.Background()))
}

func read(bootstrap, directory, topic string) {
	isolation := kgo.ReadUncommitted()
	if os.Getenv("COMPAT_ISOLATION_LEVEL") == "read_committed" {
		isolation = kgo.ReadCommitted()
	}
	client := must(kgo.NewClient(append(options(bootstrap),
		kgo.FetchIsolationLevel(isolation),
		// The last offset of a partition may be a transaction marker.
		kgo.KeepControlRecords(),
		kgo.ConsumeTopics(topic),
		kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()),
	)...))
	defer client.Close()
	remaining := map[int32]int64{}
	ends := must(kadm.NewClient(client).ListEndOffsets(context.Background(), topic))
	ends.Each(func(end kadm.ListedOffset) {
		check(end.Err)
		if end.Offset > 0 {
			remaining[end.Partition] = end.Offset
		}
	})
	output := must(os.Create(filepath.Join(directory, topic)))
	defer output.Close()
	for len(remaining) > 0 {
		fetches := client.PollFetches(context.Background())
		check(fetches.Err())
		fetches.EachRecord(func(record *kgo.Record) {
			if !record.Attrs.IsControl() {
				must(output.WriteString(lineOf(record)))
			}
			if record.Offset+1 >= remaining[record.Partition] {
				delete(remaining, record.Partition)
			}
		})
	}
}

func main() {
	command, bootstrap, path := os.Args[1], os.Args[2], os.Args[3]
	for _, each := range os.Args[4:] {
		if topic, codec, found := strings.Cut(each, "="); command == "write" && found {
			write(bootstrap, path, topic, codec)
		} else {
			read(bootstrap, path, each)
		}
	}
}
