namespace RaftKv.Storage;

/// <summary>A directory in which other programs can delete files. Writes to such a file still succeed.</summary>
internal interface ILossDetector
{
    /// <summary>
    /// Finds a file that is certainly gone, replaced or too short. A renamed directory or an error is no loss.
    /// </summary>
    /// <param name="files">The names of the files, and their lengths.</param>
    /// <returns>Its name; <see langword="null"/> if there is none.</returns>
    ValueTask<string?> FindLostAsync(IReadOnlyList<(string Name, long Bytes)> files);
}
