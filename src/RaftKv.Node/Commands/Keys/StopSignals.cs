using System.Runtime.InteropServices;

namespace RaftKv.Node.Commands;

/// <summary>Catches the signals that ask a process to stop, so that they do not end this one.</summary>
internal sealed class StopSignals : IDisposable
{
    public const int Hangup = 1;
    public const int Interrupt = 2;
    public const int Quit = 3;
    public const int Terminate = 15;

    private readonly PosixSignalRegistration[] _registrations;

    /// <param name="received">Gets the number of each signal, on any thread.</param>
    public StopSignals(Action<int> received)
    {
        _registrations =
        [
            Catch(PosixSignal.SIGHUP, Hangup), Catch(PosixSignal.SIGINT, Interrupt), Catch(PosixSignal.SIGQUIT, Quit),
            Catch(PosixSignal.SIGTERM, Terminate),
        ];

        PosixSignalRegistration Catch(PosixSignal signal, int number) => PosixSignalRegistration.Create(
            signal,
            context =>
            {
                context.Cancel = true;
                received(number);
            });
    }

    public void Dispose() => Array.ForEach(_registrations, registration => registration.Dispose());
}
