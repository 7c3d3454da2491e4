package metrics

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/pprof"
	"time"
)

// Check says whether a node is well: nil, or what is wrong. It is called from any goroutine and must not block.
type Check func() error

// Server answers /metrics, /livez and /readyz on a listener of its own. It is made, and its address bound, by Serve.
type Server struct {
	ln     net.Listener
	http   http.Server
	served chan error
}

// Routes is what a Server serves besides /metrics.
type Routes struct {
	Live   Check // fails when the process should be restarted
	Ready  Check // fails when it should get no traffic (still recovering, fenced, draining)
	InSync Check // fails while a rolling restart should not go on to the next node
	Pprof  bool  // serve /debug/pprof/
}

// Serve binds addr (host:port) and serves until Shutdown.
func Serve(addr string, r *Registry, routes Routes) (*Server, error) {
	ln, err := net.Listen("tcp", addr)
	if err != nil {
		return nil, fmt.Errorf("metrics listener: %w", err)
	}
	mux := http.NewServeMux()
	mux.Handle("GET /metrics", r.Handler())
	mux.HandleFunc("GET /livez", health(routes.Live))
	mux.HandleFunc("GET /readyz", health(routes.Ready))
	mux.HandleFunc("GET /insyncz", health(routes.InSync))
	if routes.Pprof {
		// Not pprof.Cmdline: an --override on the command line can hold a password.
		mux.HandleFunc("GET /debug/pprof/", pprof.Index)
		mux.HandleFunc("GET /debug/pprof/profile", pprof.Profile)
		mux.HandleFunc("GET /debug/pprof/trace", pprof.Trace)
	}
	s := &Server{ln: ln, served: make(chan error, 1), http: http.Server{
		Handler:           mux,
		ReadHeaderTimeout: 10 * time.Second,
		WriteTimeout:      time.Minute,
		IdleTimeout:       time.Minute,
		MaxHeaderBytes:    16 << 10,
	}}
	go func() { s.served <- s.http.Serve(ln) }()
	return s, nil
}

// Addr is where the server listens.
func (s *Server) Addr() net.Addr { return s.ln.Addr() }

// Shutdown stops accepting and waits for running scrapes until ctx ends.
func (s *Server) Shutdown(ctx context.Context) error {
	err := s.http.Shutdown(ctx)
	if err != nil {
		err = errors.Join(err, s.http.Close())
	}
	if served := <-s.served; !errors.Is(served, http.ErrServerClosed) {
		err = errors.Join(err, served)
	}
	return err
}

func health(check Check) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "text/plain; charset=utf-8")
		if err := check(); err != nil {
			w.WriteHeader(http.StatusServiceUnavailable)
			// The prober may have gone; there is nobody else to tell.
			_, _ = fmt.Fprintln(w, err)
			return
		}
		_, _ = io.WriteString(w, "ok\n")
	}
}
