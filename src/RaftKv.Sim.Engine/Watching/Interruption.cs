using System.Runtime.InteropServices;

namespace RaftKv.Sim;

/// <summary>Lets a command keep its results after Ctrl+C or SIGTERM. A second Ctrl+C ends the process.</summary>
internal sealed class Interruption : IDisposable
{
    private static readonly AsyncLocal<CancellationToken> _token = new();

    private readonly CancellationToken _outer = Token;
    private readonly PosixSignalRegistration[] _registrations;
    private int _signals;

    /// <param name="stop">Called on another thread for each signal.</param>
    public Interruption(Action? stop = null)
    {
        var signalled = new CancellationTokenSource();
        Token = signalled.Token;
        _registrations =
        [
            PosixSignalRegistration.Create(PosixSignal.SIGINT, OnSignal),
            PosixSignalRegistration.Create(PosixSignal.SIGTERM, OnSignal),
        ];

        void OnSignal(PosixSignalContext signal)
        {
            // The program 'timeout' sends SIGTERM twice.
            signal.Cancel = Interlocked.Increment(ref _signals) == 1 || signal.Signal == PosixSignal.SIGTERM;
            stop?.Invoke();
            signalled.Cancel();
        }
    }

    /// <summary>Tells the code of a command about a signal, also on the threads that it starts.</summary>
    public static CancellationToken Token
    {
        get => _token.Value;
        set => _token.Value = value;
    }

    public bool HasOccurred => Volatile.Read(ref _signals) > 0;

    public void Dispose()
    {
        Array.ForEach(_registrations, registration => registration.Dispose());
        Token = _outer;
    }
}
