// What a machine allows that syncs its disk once per round trip: the client and the publishing of js-sync, and in a
// process of its own the least that such a client takes for a server. It writes what comes to a file, syncs it and answers.
// With replicas it first sends the message to further such processes, and answers when one of them has, too.
package main

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"syscall"
)

const floorBytes = 16 << 20

// startFloor returns the address of a new process, and what ends it.
func startFloor(dir string, followers []string) (string, func(), error) {
	server := exec.Command(os.Args[0], append([]string{"floor-server", dir}, followers...)...)
	server.Stderr = os.Stderr
	// It ends when this end of the pipe does.
	hold, err := server.StdinPipe()
	if err != nil {
		return "", nil, err
	}
	out, err := server.StdoutPipe()
	if err != nil {
		return "", nil, err
	}
	if err := server.Start(); err != nil {
		return "", nil, err
	}
	address, err := bufio.NewReader(out).ReadString('\n')
	return strings.TrimSpace(address), func() { hold.Close(); server.Wait() }, err
}

func runSyncFloor(l *load) (result, error) {
	var followers []string
	for range l.replicas - 1 {
		address, stop, err := startFloor(l.dir, nil)
		if err != nil {
			return result{}, err
		}
		defer stop()
		followers = append(followers, address)
	}
	address, stop, err := startFloor(l.dir, followers)
	if err != nil {
		return result{}, err
	}
	defer stop()
	l.url = "nats://" + address
	c, err := l.openJetStream("publisher")
	if err != nil {
		return result{}, err
	}
	defer c.nc.Close()
	return l.publishOneByOne(c)
}

// serveFloor serves one client and ends with standard input.
func serveFloor(dir string, addresses []string) error {
	followers, err := dialFollowers(addresses)
	if err != nil {
		return err
	}
	file, err := os.CreateTemp(dir, "floor")
	if err != nil {
		return err
	}
	defer os.Remove(file.Name())
	defer file.Close()
	// Into zeros: then no size has to be synced with the data.
	if _, err := file.Write(make([]byte, floorBytes)); err != nil {
		return err
	}
	if err := file.Sync(); err != nil {
		return err
	}
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return err
	}
	fmt.Println(listener.Addr())
	ended := make(chan error, 1)
	go func() {
		conn, err := listener.Accept()
		if err == nil {
			err = answerSynced(conn, file, followers)
		}
		// A leader that ends may leave answers unread.
		if err != io.EOF && !errors.Is(err, syscall.ECONNRESET) && !errors.Is(err, syscall.EPIPE) {
			ended <- err
		}
	}()
	go func() {
		_, err := io.Copy(io.Discard, os.Stdin)
		ended <- err
	}()
	return <-ended
}

// floorFollowers tell how many messages they have answered.
type floorFollowers struct {
	conns    []net.Conn
	answered chan int
}

func dialFollowers(addresses []string) (*floorFollowers, error) {
	f := &floorFollowers{answered: make(chan int, 1<<16)}
	for _, address := range addresses {
		conn, err := net.Dial("tcp", address)
		if err != nil {
			return nil, err
		}
		f.conns = append(f.conns, conn)
		go func() {
			lines := bufio.NewScanner(conn)
			for count := 0; lines.Scan(); {
				if strings.HasPrefix(lines.Text(), "MSG ") {
					count++
					f.answered <- count
				}
			}
		}()
	}
	return f, nil
}

func (f *floorFollowers) send(line string, record []byte) (err error) {
	for _, conn := range f.conns {
		_, failed := conn.Write(append([]byte(line), record...))
		err = errors.Join(err, failed)
	}
	return err
}

func (f *floorFollowers) awaitOne(count int) {
	for len(f.conns) > 0 && <-f.answered < count {
	}
}

func answerSynced(conn net.Conn, file *os.File, followers *floorFollowers) error {
	const info = `INFO {"server_id":"FLOOR","version":"2.15.2","headers":true,"max_payload":1048576}` + "\r\n"
	if _, err := io.WriteString(conn, info); err != nil {
		return err
	}
	in := bufio.NewReaderSize(conn, 1<<16)
	stored := 0
	sid := ""
	for {
		line, err := in.ReadString('\n')
		if err != nil {
			return err
		}
		words := strings.Fields(line)
		switch {
		case len(words) == 0:
		case words[0] == "PING":
			_, err = io.WriteString(conn, "PONG\r\n")
		case words[0] == "SUB":
			sid = words[len(words)-1]
		case strings.HasSuffix(words[0], "PUB"):
			size, _ := strconv.Atoi(words[len(words)-1])
			record := make([]byte, size+2)
			if _, err = io.ReadFull(in, record); err != nil {
				return err
			}
			if err = followers.send(line, record); err != nil {
				return err
			}
			if _, err = file.WriteAt(record, int64(stored*len(record)%floorBytes)); err != nil {
				return err
			}
			if err = syncData(file); err != nil {
				return err
			}
			stored++
			followers.awaitOne(stored)
			ack := fmt.Sprintf(`{"stream":%q,"seq":%d}`, benchStream, stored)
			_, err = fmt.Fprintf(conn, "MSG %s %s %d\r\n%s\r\n", words[2], sid, len(ack), ack)
		}
		if err != nil {
			return err
		}
	}
}
